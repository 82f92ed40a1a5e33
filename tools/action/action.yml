name: Watershed test
description: Check Dedalus programs against their expected answers, and report the results as SARIF

inputs:
  paths:
    description: Programs and directories to test, one on each line
    default: .
  options:
    description: Options for `watershed test`, such as `--max-states 100000`
    default: ""
  sarif-file:
    description: File for the SARIF report
    default: watershed.sarif
  upload:
    description: "Whether to upload the report to code scanning. This needs the permission `security-events: write`."
    default: "true"

runs:
  using: composite
  steps:
    - name: Install Watershed
      shell: bash
      env:
        # The repository that `uses:` names. With `uses: ./tools/action`, this is the repository of the workflow.
        REPOSITORY: ${{ github.action_repository || github.repository }}
      run: |
        if ! command -v watershed; then
          "$GITHUB_ACTION_PATH/../packaging/install-release.sh" "$GITHUB_SERVER_URL/$REPOSITORY" "$RUNNER_TEMP/watershed"
          echo "$RUNNER_TEMP/watershed/bin" >> "$GITHUB_PATH"
        fi
    - name: Check expected answers
      id: test
      shell: bash
      env:
        PATHS: ${{ inputs.paths }}
        OPTIONS: ${{ inputs.options }}
        REPORT: ${{ inputs.sarif-file }}
      run: |
        read -ra arguments <<< "${OPTIONS//$'\n'/ } --"
        while read -r path; do
          if [ -n "$path" ]; then arguments+=("$path"); fi
        done <<< "$PATHS"
        status=0
        "$GITHUB_ACTION_PATH/../packaging/report.py" "$REPORT" "${arguments[@]}" || status=$?
        if [ -f "$REPORT" ]; then echo "reported=true" >> "$GITHUB_OUTPUT"; fi
        exit "$status"
    - name: Upload the report
      if: ${{ !cancelled() && inputs.upload == 'true' && steps.test.outputs.reported == 'true' }}
      uses: github/codeql-action/upload-sarif@v4
      with:
        sarif_file: ${{ inputs.sarif-file }}
        category: watershed/${{ inputs.sarif-file }}
