//! The arguments of `watershed explain`.

use crate::invocation::Invocation;
use crate::invocation::format;
use clap::Args;
use watershed::Error;
use watershed::Exit;
use watershed::commands::explain::Explain;
use watershed::session::Format;
use watershed::settings::Settings;

/// The arguments of `watershed explain`.
#[derive(Debug, Clone, Args)]
pub struct ExplainArguments {
    /// Code to explain, such as `E0203`; without it, all codes are listed
    #[arg(value_name = "CODE")]
    pub code: Option<String>,
    /// Output format
    #[arg(long, default_value = "text", value_parser = format::parser([]))]
    pub format: Format,
}

/// Runs `watershed explain`.
pub(super) fn run(
    arguments: &ExplainArguments,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    let no_program = Settings::new(Vec::new(), Default::default());
    invocation.ask(Explain { code: arguments.code.clone() }, no_program)
}
