import assert from 'node:assert/strict';
import { appendFileSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { skipWithoutServices as skip } from '../services.ts';
import {
  assertNoNewLint,
  assertRefuses,
  differences,
  listenOnLoopback,
  scrape,
  startExporter,
  startMariaDb,
  startPair,
  writeFiles,
} from './harness.ts';

const isCompared = (series: string): boolean => /^mysql_(?!.*query_response_time)/.test(series);
const volatile =
  /duration|^mysql_global_status_(?!aborted_clients|commands_total.*(create|change|grant)|innodb_page_size)/;

test('MariaDB looks the same as through mysqld_exporter', { skip }, async (context) => {
  const { directory, port, stop } = await startMariaDb(context);
  const password = /password=(.*)/.exec(readFileSync(`${directory}/root.cnf`, 'utf8'))?.[1] ?? '';
  const root = await createConnection({
    host: '127.0.0.1',
    port,
    user: 'root',
    password,
    multipleStatements: true,
  });
  await root.query(`CREATE DATABASE shop; CREATE TABLE shop.items (id INT PRIMARY KEY) ROW_FORMAT=COMPRESSED;
    SET GLOBAL gtid_slave_pos = '7-8-9';
    CHANGE MASTER 'east' TO MASTER_HOST = '127.0.0.1', MASTER_PORT = ${port}, MASTER_LOG_FILE = 'binlog.000003'`);
  await root.query(String.raw`CREATE USER quoted IDENTIFIED BY 'a"b#c\\\\d'`);
  await root.end();
  appendFileSync(`${directory}/my.cnf`, '[client.wrong]\npassword = "not it"\n');
  appendFileSync(
    `${directory}/my.cnf`,
    `[client.quoted]\nuser = quoted\n${String.raw`password="a\"b#c\\d"`}\n`,
  );
  const [ours, real] = await startPair(context, 'mysqld', [
    `--config.my-cnf=${directory}/my.cnf`,
    `--mysqld.address=127.0.0.1:${port}`,
  ]);
  const compare = async (path: string, up: number): Promise<void> => {
    const [actual, expected] = [await scrape(ours.url + path), await scrape(real.url + path)];
    assert.equal(actual.values.get('mysql_up'), up);
    assert.equal(differences(actual, expected, isCompared, volatile).join('\n'), '');
    context.diagnostic(`${path}: ${actual.values.size} series`);
    if (up === 1) await assertNoNewLint(actual, expected);
  };
  await compare('/metrics', 1);
  await compare(`/probe?target=127.0.0.1:${port}&collect[]=slave_status`, 1);
  await compare(`/probe?target=127.0.0.1:${port}&auth_module=client.wrong`, 0);
  for (const { url } of [real, ours]) {
    const { values } = await scrape(`${url}/probe?target=127.0.0.1:${port}&auth_module=client.quoted`);
    assert.equal(values.get('mysql_up'), 1, url);
  }
  await stop();
  await compare('/metrics', 0);
});

test('a server that never responds gives mysql_up 0, and a bad my.cnf names its line', async (context) => {
  const address = `--mysqld.address=${await listenOnLoopback(context, createServer())}`;
  const directory = writeFiles(context, {
    good: '\ufeff[client]\r\nuser = me\r\n',
    bad: '[client]\n[oops\n',
  });
  const { url } = await startExporter(context, 'ours', 'mysqld', [
    address,
    `--config.my-cnf=${directory}/good`,
  ]);
  const { values } = await scrape(`${url}/metrics`, { 'x-prometheus-scrape-timeout-seconds': '0.5' });
  assert.equal(values.get('mysql_up'), 0);
  assert.equal((await fetch(`${url}/probe`)).status, 400);
  await assertRefuses(['mysqld', address, `--config.my-cnf=${directory}/bad`], /bad: line 2/);
});
