# Word count (Blazes, §VI), derived from the rules of word-count.ded. Nothing says when a batch is complete: Run.
program: word-count.ded
components:
  Splitter: { rules: [words] }
  Count: { rules: [tally, counts] }
  Commit: { rules: [db] }
