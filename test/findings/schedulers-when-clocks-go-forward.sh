#!/usr/bin/env bash
# When clocks go forward, the hour from two to three is left out. A job that is due once in it (`30 2 * * *`) runs all the
# same that day: croner, cron and cron-parser agree. One would guess that this holds for a job that is due twice in it
# (`*/30 2 * * *`), too. With croner that one does not run on that day at all.
#
# Seen with croner 11.1.0, cron 4.4.2 and cron-parser 5.10.7 (which BullMQ uses), on Node.js 20.20.
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund croner@11.1.0 cron@4.4.2 cron-parser@5.10.7

cat >runs.mjs <<'END'
import { CronTime } from 'cron';
import { CronExpressionParser } from 'cron-parser';
import { Cron } from 'croner';

const timeZone = 'Europe/Berlin';
const noon = new Date('2027-03-27T12:00:00+01:00'); // clocks go forward in the night that follows
const midnight = new Date('2027-03-29T00:00:00+02:00');

/** The next run after `from`, by each library. */
const next = {
  croner: (pattern, from) => new Cron(pattern, { timezone: timeZone, paused: true }).nextRun(from),
  cron: (pattern, from) => new CronTime(pattern, timeZone).getNextDateFrom(from, timeZone).toJSDate(),
  'cron-parser': (pattern, from) =>
    CronExpressionParser.parse(pattern, { tz: timeZone, currentDate: from }).next().toDate(),
};

for (const pattern of ['30 2 * * *', '*/30 2 * * *']) {
  const runs = Object.entries(next).map(([library, after]) => {
    const times = [];
    for (let run = after(pattern, noon); run < midnight; run = after(pattern, run)) {
      times.push(run.toLocaleTimeString('en-GB', { timeZone, timeStyle: 'short' }));
    }
    return `${library} ${times.join(' and ') || 'never'}`;
  });
  console.log(`${pattern}: ${runs.join(', ')}`);
}
END

seen=$(node runs.mjs)
echo "$seen"
[ "$seen" = '30 2 * * *: croner 03:00, cron 03:00, cron-parser 03:30
*/30 2 * * *: croner never, cron 03:00, cron-parser 03:00' ]
