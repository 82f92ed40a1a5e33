# Word count (Blazes, §VI), derived from the rules of word-count-sealed.ded. Each batch is sealed: Async.
program: word-count-sealed.ded
components:
  Splitter: { rules: [words] }
  Count: { rules: [heard, complete, tally, counts] }
  Commit: { rules: [db] }
streams:
  tweets: { columns: [batch, tweet, total], seal: [batch] }
