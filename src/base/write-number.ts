/** The number of a write to a disk, from 1 in each process. `0` stands for no write, which nobody has to wait for. */
export type WriteNumber = number;
