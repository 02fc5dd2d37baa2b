/** The shell of the replica that runs on a group's driver, for tests that look inside it. */
export function shellOf(driver) {
  return driver.environment.replica.shell;
}
