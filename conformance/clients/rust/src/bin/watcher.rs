//! Watches a prefix with the crate etcd-client. conformance/src/clients/watcher.ts describes the arguments and the
//! output.
//!
//! The crate does not resume a watch. As its users do, this program creates a new watch that starts after the header
//! revision of the last response.

use std::process::ExitCode;
use std::time::Duration;

use etcd_client::{Client, Error, WatchOptions};

const RETRY_PAUSE: Duration = Duration::from_millis(200);

#[tokio::main]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [endpoint, prefix, revision] = arguments.as_slice() else {
        eprintln!("usage: watcher host:port prefix revision");
        return ExitCode::from(2);
    };
    let mut next_revision = revision.parse().expect("the revision is a number");
    loop {
        match watch(endpoint, prefix, &mut next_revision).await {
            Ok(reason) => {
                println!("error {reason}");
                return ExitCode::FAILURE;
            }
            Err(error) => println!("retry {error}"),
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

/// Returns the reason if the server cancels the watch, and an error if the stream ends.
async fn watch(endpoint: &str, prefix: &str, next_revision: &mut i64) -> Result<String, Error> {
    let mut client = Client::connect([endpoint], None).await?;
    let options = WatchOptions::new().with_prefix().with_start_revision(*next_revision);
    let mut stream = client.watch(prefix, Some(options)).await?;
    while let Some(response) = stream.message().await? {
        if response.canceled() {
            return Ok(format!(
                "the server has canceled the watch: {}",
                response.cancel_reason()
            ));
        }
        for kv in response.events().iter().filter_map(|event| event.kv()) {
            println!("event {}", kv.mod_revision());
        }
        // The response to the creation has the current revision, and precedes the earlier events.
        if let Some(header) = response.header().filter(|_| !response.created()) {
            *next_revision = header.revision() + 1;
        }
    }
    Err(Error::WatchError("the stream has ended".into()))
}
