//! The options for a search that several processes share (docs/machines.md). `--workers`,
//! `--processes`, `--rank` and `--hostfile` correspond to `-w`, `-n`, `-p` and `-h` of timely.

use crate::invocation::quantity;
use std::path::PathBuf;
use watershed::Error;
use watershed::commands::check::Topology;

/// Options that distribute a search among processes and machines.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Distributed search")]
pub(crate) struct ClusterOptions {
    /// Number of workers in each process [default: 1]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    workers: Option<usize>,
    /// Number of processes, which add memory, and share sizes, cases, keys and random runs. Start
    /// each with the same program and options [default: 1]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    processes: Option<usize>,
    /// Zero-based index of this process. Process 0 prints the answer [default: 0]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    rank: Option<usize>,
    /// Read the addresses of the processes from this file, one `machine:port` on each line
    /// [default: localhost:2101, localhost:2102, …]
    #[arg(long, value_name = "FILE", requires = "processes")]
    hostfile: Option<PathBuf>,
    /// Accept only processes that know the secret in this file, which has at least 16 characters.
    /// Connections are not encrypted
    #[arg(long, value_name = "FILE", requires = "processes")]
    secret_file: Option<PathBuf>,
}

impl ClusterOptions {
    /// Parses the options. Returns `None` if none of them is given.
    ///
    /// # Errors
    /// Returns one diagnostic for each mistake.
    pub(crate) fn topology(&self) -> Result<Option<Topology>, Error> {
        if self.workers.is_none() && self.processes.is_none() && self.rank.is_none() {
            return Ok(None);
        }

        let topology = Topology::new(
            self.workers.unwrap_or(1),
            self.processes.unwrap_or(1),
            self.rank.unwrap_or(0),
            self.hostfile.as_deref(),
            self.secret_file.as_deref(),
            env!("WATERSHED_SOURCE_HASH"),
        );
        topology.map(Some)
    }
}
