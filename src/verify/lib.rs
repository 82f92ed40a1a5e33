//! Decides the questions that a program asks.

pub mod choice;
pub mod datalog_model;
pub mod instance;
pub mod instances;
mod proving;
pub mod question;
pub mod read;
mod relevant;
pub mod valuations;
