// Serves pg-boss over HTTP: the path names a method, and the body has its arguments.
const http = require('node:http');
const { json } = require('node:stream/consumers');
const PgBoss = require('pg-boss');

const [connectionString, host, port] = process.argv.slice(2);
const boss = new PgBoss({ connectionString, supervise: false, schedule: false });
boss.on('error', console.error);

async function answer(request, response) {
  try {
    const { values } = await json(request);
    response.end(JSON.stringify(await boss[request.url.slice(1)](...values)));
  } catch (error) {
    response.writeHead(500).end(String(error));
  }
}

boss.start().then(() => http.createServer({ keepAliveTimeout: 0 }, answer).listen(Number(port), host));
