//! Checks of long messages. Each check puts `count` values of `bytes` bytes below a prefix.

use etcd_client::{Client, Error, GetOptions, KeyValue, WatchOptions, WatchStream};

use crate::{Checked, same};

type Dataset = Vec<(String, String)>;

/// A value repeats its key with its offset, so that a misplaced part changes the value.
fn dataset(prefix: &str, count: usize, bytes: usize) -> Dataset {
    let entry = |index| {
        let (key, mut value) = (format!("{prefix}{index:03}"), String::new());
        while value.len() < bytes {
            value += &format!("{key}@{} ", value.len());
        }
        value.truncate(bytes);
        (key, value)
    };
    (0..count).map(entry).collect()
}

/// Returns the revision of the first put.
async fn store(client: &mut Client, data: &Dataset) -> Result<i64, Error> {
    let mut first = None;
    for (key, value) in data {
        let put = client.put(key.as_str(), value.as_str(), None).await?;
        first = first.or(put.header().map(|header| header.revision()));
    }
    Ok(first.unwrap_or(0))
}

fn verify(found: &[KeyValue], data: &Dataset) -> Checked {
    for (kv, (key, value)) in found.iter().zip(data) {
        same("key", kv.key_str()?, key)?;
        same(&format!("{key} has its value"), kv.value() == value.as_bytes(), true)?;
    }
    same("keys", found.len(), data.len())
}

async fn receive(mut stream: WatchStream, data: &Dataset) -> Checked {
    let mut found = Vec::new();
    while found.len() < data.len() {
        let response = stream.message().await?.ok_or("the watch ended")?;
        found.extend(response.events().iter().filter_map(|event| event.kv().cloned()));
    }
    verify(&found, data)
}

pub async fn list(mut client: Client, prefix: &str, count: usize, bytes: usize) -> Checked {
    let data = dataset(prefix, count, bytes);
    store(&mut client, &data).await?;
    let got = client.get(prefix, Some(GetOptions::new().with_prefix())).await?;
    verify(got.kvs(), &data)
}

pub async fn live_watch(mut client: Client, prefix: &str, count: usize, bytes: usize) -> Checked {
    let data = dataset(prefix, count, bytes);
    let mut stream = client.watch(prefix, Some(WatchOptions::new().with_prefix())).await?;
    same("created", stream.message().await?.ok_or("no response")?.created(), true)?;
    store(&mut client, &data).await?;
    receive(stream, &data).await
}

pub async fn resumed_watch(mut client: Client, prefix: &str, count: usize, bytes: usize) -> Checked {
    let data = dataset(prefix, count, bytes);
    let first = store(&mut client, &data).await?;
    let options = WatchOptions::new().with_prefix().with_start_revision(first);
    receive(client.watch(prefix, Some(options)).await?, &data).await
}
