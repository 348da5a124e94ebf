import assert from 'node:assert/strict';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import fc from 'fast-check';
import { closedError } from './pipe.ts';
import { socketPipe } from './socket_pipe.ts';

function open() {
  const written: Buffer[] = [];
  const socket = new Duplex({
    read: () => undefined,
    write: (chunk, _, done) => {
      written.push(chunk);
      done();
    },
  });
  const pipe = socketPipe(socket, 'b');
  const packets: Uint8Array[] = [];
  const reason = new Promise<string>((resolve) =>
    pipe.listen(
      (packet) => packets.push(new Uint8Array(packet)),
      ({ message }) => resolve(message),
    ),
  );
  return { socket, pipe, written, packets, reason };
}

test('packets and the reason for closing arrive whole, wherever the network cuts them', async () => {
  const size = fc.oneof(fc.nat(9), fc.nat(70_000));
  await fc.assert(
    fc.asyncProperty(
      fc.array(size),
      fc.array(size),
      fc.constantFrom('', 'fermé'),
      async (sizes, cuts, text) => {
        const [from, to] = [open(), open()];
        const packets = sizes.map((length, i) => new Uint8Array(Buffer.alloc(length, `packet ${i}`)));
        for (const packet of packets) from.pipe.send(packet);
        from.pipe.close(closedError(text));
        let rest = Buffer.concat(from.written);
        for (const cut of [...cuts, Infinity]) {
          to.socket.push(rest.subarray(0, cut));
          rest = rest.subarray(cut);
        }
        assert.equal(await to.reason, `stream with b: ${text}`);
        assert.deepEqual(to.packets, packets);
      },
    ),
    { seed: 1, numRuns: 300 },
  );
});

test('a packet that is too large or cut off closes the pipe, and is not delivered', async () => {
  for (const [bytes, reason] of [
    [[1, 0, 0, 4], /a packet of 67108865 bytes exceeds/],
    [[2, 0, 0, 0, 7], /the peer closed the connection/],
  ] as const) {
    const end = open();
    end.socket.push(Buffer.from(bytes));
    end.socket.push(null);
    assert.match(await end.reason, reason);
    assert.deepEqual(end.packets, []);
  }
});

test('a refused caller cannot make the pipe allocate a packet', (context) => {
  const { pipe, socket } = open();
  const start = Uint8Array.of(0, 0, 0, 4, 7);
  pipe.close(closedError('refused'));
  const allocate = context.mock.method(Buffer, 'allocUnsafe');
  socket.emit('data', start);
  assert.equal(allocate.mock.callCount(), 0);
});

test('bytes that came with the upgrade are read before later ones', async () => {
  const { socket, packets, reason } = open();
  socket.unshift(Buffer.of(2, 0, 0, 0, 7));
  socket.push(Buffer.of(8));
  socket.push(null);
  await reason;
  assert.deepEqual(packets, [Uint8Array.of(7, 8)]);
});
