"""Watches a prefix with aetcd or etcd3gw.

    python watcher.py aetcd|etcd3gw host:port prefix revision

conformance/src/clients/watcher.ts describes the last three arguments and the output.

Neither library resumes a watch, and neither shows the header of a response. As their users do, this program creates a
new watch that starts after the last event.
"""

import asyncio
import sys
import time

import aetcd
from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher

RETRY_PAUSE_S = 0.2


def watch_with_aetcd(host, port, prefix, revision, on_event):
    async def watch():
        async with aetcd.Client(host=host, port=port) as client:
            async for event in await client.watch_prefix(prefix.encode(), start_revision=revision):
                on_event(event.kv.mod_revision)

    asyncio.run(watch())


def watch_with_etcd3gw(host, port, prefix, revision, on_event):
    watcher = Watcher(
        Etcd3Client(host=host, port=port, api_path="/v3/"),
        prefix,
        lambda event: on_event(int(event["kv"]["mod_revision"])),
        range_end=prefix[:-1] + chr(ord(prefix[-1]) + 1),
        start_revision=revision,
    )
    # The library does not report the end of the stream, so its users need a timeout. A stalled link would trigger
    # that timeout too early. This program waits for the end of the library's thread instead.
    watcher._executor.shutdown(wait=True)
    watcher.stop()


def main(library, address, prefix, first_revision):
    watch = {"aetcd": watch_with_aetcd, "etcd3gw": watch_with_etcd3gw}[library]
    host, port = address.split(":")
    next_revision = int(first_revision)

    def on_event(revision):
        nonlocal next_revision
        next_revision = revision + 1
        print(f"event {revision}", flush=True)

    while True:
        try:
            watch(host, int(port), prefix, next_revision, on_event)
            print("retry the stream has ended", flush=True)
        except Exception as error:  # noqa: BLE001 the libraries raise the errors of several layers
            print(f"retry {type(error).__name__} {error}".replace("\n", " "), flush=True)
        time.sleep(RETRY_PAUSE_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
