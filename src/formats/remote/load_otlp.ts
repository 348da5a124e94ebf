/** The OTLP code is large and most nodes never run it, so it is loaded with the first request. */
export const loadOtlp = (): Promise<typeof import('./otlp/receive.ts')> => import('./otlp/receive.ts');
