// Prints `<passed> <failed>` for vitest's JSON report, and one line for each failure to stderr.
// `node count-tests.mjs <report> <exit status of vitest>`
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';

const [report, status] = process.argv.slice(2);
const { numPassedTests, testResults } = JSON.parse(readFileSync(report, 'utf8'));
const failures = testResults.flatMap((file) => {
  const failedTests = file.assertionResults
    .filter((result) => result.status === 'failed')
    .map(({ fullName, failureMessages }) => `${fullName}: ${failureMessages[0]}`);
  // A file that cannot even be loaded has failed without a failed test in it.
  const texts = file.status === 'failed' && failedTests.length === 0 ? [file.message] : failedTests;
  return texts.map((text) => `${relative('.', file.name)}: ${text}`);
});
for (const failure of failures) console.error(failure.replaceAll(/\s+/g, ' ').slice(0, 500));
// An error outside every test fails the run and no test.
const unattributed = failures.length === 0 && (status !== '0' || numPassedTests === 0) ? 1 : 0;
console.log(numPassedTests, failures.length + unattributed);
