import { hash } from 'node:crypto';

export const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value)).slice(0, 16);
