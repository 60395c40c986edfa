/** The records of the index benchmarks, and their indexes. */

export const TEAM_SIZE = 10;

export const email = { unique: true, key: (user) => user.email };
export const team = { key: (user) => user.team };
export const userOf = (number) => ({ email: `user-${number}@example.com`, team: Math.floor(number / TEAM_SIZE) });
