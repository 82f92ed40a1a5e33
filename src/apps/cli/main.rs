//! The `watershed` command. It counts allocated memory and passes the arguments to the library.

#![forbid(unsafe_code)]

use cli::commands;
use cli::commands::MemoryMeter;
use std::process::ExitCode;

fn main() -> ExitCode {
    std::panic::set_hook(Box::new(commands::report_panic));
    allocator::release_promptly();
    let meter =
        MemoryMeter { used: || commands::used_memory(allocator::allocated), peak: allocator::peak };
    ExitCode::from(commands::main(std::env::args_os().collect(), meter).code())
}
