// Throw-away servers. Each is a child process that stops when its input ends, so it never outlives this process.
// The package needs no driver: it runs its own statements over HTTP. index.d.ts describes the interface.
'use strict';
const { spawn } = require('node:child_process');
const { randomBytes } = require('node:crypto');
const fs = require('node:fs');
const http = require('node:http');
const os = require('node:os');
const path = require('node:path');
const readline = require('node:readline');
const { exactRows, unchangedRows } = require('./numbers.js');

const PROGRAM = path.join(__dirname, 'native/bin/rustdb');
const HOST = '127.0.0.1';
const USER = 'postgres';
const LOG_LINES_MAX = 1000;
const READY = /ready for connections on .*, port (\d+)/;
// The password is random and long, so Argon2 would only slow the start down.
const DEFAULTS = { password_verifiers: 'scram-sha-256' };

const quoted = (name) => `"${name.replaceAll('"', '""')}"`;

class Database {
  constructor(server, name) {
    this.server = server;
    this.name = name;
    const login = `${encodeURIComponent(server.user)}:${server.password}`;
    this.url = `postgresql://${login}@${HOST}:${server.port}/${encodeURIComponent(name)}`;
  }

  async execute(sql, options) {
    const response = await new Promise((resolve, reject) => {
      const request = {
        host: HOST,
        port: this.server.port,
        method: 'POST',
        path: `/query?database=${encodeURIComponent(this.name)}`,
        auth: `${this.server.user}:${this.server.password}`,
        headers: { 'Content-Type': 'application/sql' },
        agent: false, // An idle connection would keep the database from being dropped.
      };
      http.request(request, resolve).on('error', reject).end(sql);
    });
    const pieces = [];
    // After a late error the server sends whole JSON with the error, and then aborts the response.
    await new Promise((resolve) => {
      response.on('data', (piece) => pieces.push(piece)).on('error', resolve).on('end', resolve);
    });
    const json = Buffer.concat(pieces).toString();
    if (!response.complete && !json.includes('],"error":{')) throw new Error('the answer of the server is incomplete');
    const answer = JSON.parse(json);
    const { code, message, detail, hint } = answer.error ?? answer;
    if (code) throw Object.assign(new Error(message), { code, detail, hint });
    return options?.exact ? exactRows(json) : unchangedRows(json, answer.rows);
  }

  copy() {
    return this.server.createDatabase({ template: this.name });
  }

  withCopy(body) {
    // The function declares no parameter: test runners would take one for a callback or a list of fixtures.
    const template = this;
    return async function () {
      const database = await template.copy();
      try {
        return await body.call(this, database, ...arguments);
      } finally {
        await database.drop();
      }
    };
  }

  async drop() {
    await this.server.execute(`DROP DATABASE IF EXISTS ${quoted(this.name)} WITH (FORCE)`);
  }

  [Symbol.asyncDispose]() {
    return this.drop();
  }
}

class Server {
  #child;
  #ended;
  #created = 0;

  constructor(child, ended, user, password, port, log) {
    this.#child = child;
    this.#ended = ended;
    Object.assign(this, { host: HOST, user, password, port, pid: child.pid, log });
    this.url = new Database(this, 'postgres').url;
  }

  execute(sql, options) {
    return new Database(this, 'postgres').execute(sql, options);
  }

  database(name) {
    return new Database(this, name);
  }

  async createDatabase({ name = `test_${++this.#created}`, template = 'template1' } = {}) {
    await this.execute(`CREATE DATABASE ${quoted(name)} TEMPLATE ${quoted(template)}`);
    return new Database(this, name);
  }

  async stop() {
    this.#child.ref();
    this.#child.kill('SIGKILL'); // It has nothing to save.
    await this.#ended;
  }

  [Symbol.asyncDispose]() {
    return this.stop();
  }
}

// The password is in a file without a name, so that neither `ps` nor a crash shows it.
function spawnServer(options, password) {
  const name = path.join(os.tmpdir(), `rustdb-${randomBytes(8).toString('hex')}`);
  const file = fs.openSync(name, 'wx+', 0o600);
  try {
    fs.unlinkSync(name);
    fs.writeSync(file, password);
    const serve = ['serve', '--temporary', '--until-eof', '--port=0', '--password-file=/proc/self/fd/3'];
    // A session of its own keeps Ctrl-C away from it, so that hooks can still clean up.
    return spawn(PROGRAM, [...serve, ...options], { stdio: ['pipe', 'ignore', 'pipe', file], detached: true });
  } finally {
    fs.closeSync(file);
  }
}

// Fills `log` for as long as the server runs.
function waitForPort(child, log, timeout) {
  let timer;
  return new Promise((resolve, reject) => {
    timer = setTimeout(() => child.kill('SIGKILL'), timeout);
    child.on('error', reject);
    child.on('close', () => reject(new Error(`the server did not start:\n${log.join('\n')}`)));
    readline.createInterface({ input: child.stderr }).on('line', (line) => {
      if (log.push(line) > LOG_LINES_MAX) log.shift();
      const ready = READY.exec(line);
      if (ready) resolve(Number(ready[1]));
    });
  }).finally(() => clearTimeout(timer));
}

async function start({ settings = {}, locale, timeout = 60000, base, user = USER } = {}) {
  const options = Object.entries({ ...DEFAULTS, ...settings }).map(([name, value]) => `--set=${name}=${value}`);
  options.push(base === undefined ? `--user=${user}` : `--from=${base}`);
  const password = randomBytes(16).toString('hex');
  const child = spawnServer(locale ? [...options, `--locale=${locale}`] : options, password);
  const ended = new Promise((resolve) => child.on('exit', resolve));
  const log = [];
  const port = await waitForPort(child, log, timeout);
  for (const handle of [child, child.stdin, child.stderr]) handle.unref(); // A forgotten server keeps no program running.
  return new Server(child, ended, user, password, port, log);
}

module.exports = { start };
