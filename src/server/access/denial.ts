/** A request is refused before it reaches its route. The message is sent to the client, so it holds no credential. */
export class Denial extends Error {
  override readonly name = 'Denial';
  readonly status: 400 | 401 | 403 | 502 | 503;

  constructor(status: Denial['status'], message: string, options?: ErrorOptions) {
    super(message, options);
    this.status = status;
  }
}
