/** The version of this package, as nodes tell it; a test holds it equal to package.json. */
export const VERSION = '2.0.0';
