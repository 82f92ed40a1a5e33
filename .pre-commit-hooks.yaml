# pre-commit builds Watershed with pip, once for each revision.
# Both hooks test all programs in `args`, because a changed file may be included by programs that did not change.
- id: watershed-test
  name: watershed test
  description: Check Dedalus programs against their expected answers
  language: python
  entry: watershed test
  args: [.]
  files: \.ded$
  pass_filenames: false
- id: watershed-test-sarif
  name: watershed test (SARIF)
  description: Check Dedalus programs against their expected answers, and write the results to watershed.sarif
  language: python
  entry: watershed-test-sarif watershed.sarif
  args: [.]
  files: \.ded$
  pass_filenames: false
