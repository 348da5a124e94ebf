/** The contract between an exporter and the HTTP server that runs it. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Logger } from '../../lib/base/index.ts';
import type { Exposition } from './exposition.ts';
import type { FlagSpecs, Flags } from './flags.ts';

export interface ExporterRequest {
  readonly method: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
}

/** A generator yields an exposition in pieces. */
export type Route = (request: ExporterRequest) => Promise<Exposition | Generator<string> | string> | string;

export interface Exporter {
  /** The original's name, which prefixes the metrics about the exporter itself. */
  readonly name: string;
  readonly port: number;
  readonly flags: FlagSpecs;
  /** Throws if the flags or the configuration are invalid. */
  create(flags: Flags, log: Logger, version: string): ExporterInstance;
}

export interface ExporterInstance {
  /** Serves the telemetry path. */
  readonly collect?: (request: ExporterRequest) => Promise<Exposition>;
  /** Further families, too large to hold in memory as one text. They follow those of `collect`. */
  readonly stream?: () => Iterable<string>;
  readonly close?: () => void;
  readonly routes?: Readonly<Record<string, Route>>;
  /** Throws, and keeps the previous configuration, if the new one is invalid. */
  readonly reload?: () => void;
}

export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}
