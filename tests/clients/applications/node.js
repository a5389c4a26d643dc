// Applications from npm against the database in the PG* variables: node.js NAME. Fails with an exception.
'use strict';
const assert = require('assert');
const { Pool } = require('pg');

const { PGHOST: host, PGPORT: port, PGUSER: username, PGDATABASE: database } = process.env;

async function until(condition) {
  for (let i = 0; !(await condition()); i++) {
    assert(i < 1200, 'timed out');
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

const applications = {
  async 'pg-boss'() {
    const PgBoss = require('pg-boss');
    const boss = new PgBoss({ host, port, user: username, database });
    boss.on('error', assert.ifError);
    await boss.start();
    await boss.createQueue('mail', { retryLimit: 1 });
    const id = await boss.send('mail', { to: 'Ann' });
    assert.notStrictEqual(await boss.send('mail', { to: 'Bob' }, { singletonKey: 'b', singletonSeconds: 3600 }), null);
    let calls = 0;
    await boss.work('mail', { pollingIntervalSeconds: 0.5 }, async ([job]) => {
      if (calls++ === 0) throw new Error('the first attempt fails');
      return { greeted: job.data.to };
    });
    await until(async () => (await boss.getJobById('mail', id)).state === 'completed');
    assert.deepStrictEqual((await boss.getJobById('mail', id)).output, { greeted: 'Ann' });
    await boss.offWork('mail');
    await boss.maintain();
    await boss.stop();
  },

  async 'graphile-worker'(pool) {
    const greeted = [];
    const taskList = { greet: async (payload) => void greeted.push(payload.name) };
    const runner = await require('graphile-worker').run({ pgPool: pool, concurrency: 2, noHandleSignals: true, taskList });
    await runner.addJob('greet', { name: 'Ann' }, { queueName: 'serial' });
    await pool.query(`select graphile_worker.add_job('greet', json_build_object('name', 'Bob'), job_key => 'b')`);
    await until(async () => (await pool.query('select from graphile_worker.jobs')).rowCount === 0);
    assert.deepStrictEqual(greeted.sort(), ['Ann', 'Bob']);
    await runner.stop();
  },

  async postgraphile(pool) {
    const { createPostGraphileSchema, withPostGraphileContext } = require('postgraphile');
    const { graphql } = require('graphql');
    await pool.query(`
      create type mood as enum ('sad', 'happy');
      create table author (id serial primary key, name text not null, mood mood, settings jsonb);
      create table post (id serial primary key, author_id int not null references author, title text, tags text[]);
      create function author_shout(a author) returns text language sql stable as 'select upper(a.name)';
      create function search_posts(word text) returns setof post language sql stable as 'select * from post where word = any(tags)';
      create function publish(author_id int, title text) returns post language plpgsql as $$
        declare p post;
        begin insert into post values (default, author_id, title, '{new}') returning * into p; return p; end $$`);
    const schema = await createPostGraphileSchema(pool, 'public', { dynamicJson: true });
    const ask = (query) => withPostGraphileContext({ pgPool: pool }, async (context) => {
      const { data, errors } = await graphql(schema, query, null, context);
      assert.ifError(errors?.[0]);
      return JSON.parse(JSON.stringify(data));
    });
    await ask('mutation { createAuthor(input: {author: {name: "Ann", mood: HAPPY, settings: {a: 1}}}) { author { id } } }');
    await ask('mutation { publish(input: {authorId: 1, title: "Hello"}) { post { id } } }');
    assert.deepStrictEqual(
      await ask('{ searchPosts(word: "new", first: 5) { totalCount nodes { title authorByAuthorId { shout mood settings } } } }'),
      { searchPosts: { totalCount: 1, nodes: [{ title: 'Hello', authorByAuthorId: { shout: 'ANN', mood: 'HAPPY', settings: { a: 1 } } }] } });
  },

  async typeorm() {
    const { DataSource, EntitySchema, ArrayContains, JsonContains } = require('typeorm');
    const Room = new EntitySchema({
      name: 'room',
      columns: {
        id: { type: 'uuid', primary: true, generated: 'uuid' }, name: { type: 'citext', unique: true },
        kind: { type: 'enum', enum: ['small', 'large'], default: 'small' }, details: { type: 'jsonb' },
        labels: { type: 'hstore', hstoreType: 'object' }, tags: { type: 'text', array: true }, path: { type: 'ltree' },
      },
    });
    const Booking = new EntitySchema({
      name: 'booking',
      columns: { id: { type: 'int', primary: true, generated: 'increment' }, during: { type: 'tstzrange' } },
      relations: { room: { type: 'many-to-one', target: 'room', onDelete: 'CASCADE' } },
      exclusions: [{ expression: 'USING gist ("roomId" WITH =, during WITH &&)' }],
    });
    const db = new DataSource({ type: 'postgres', host, port, username, database, entities: [Room, Booking], synchronize: true });
    await db.initialize();
    assert.deepStrictEqual((await db.driver.createSchemaBuilder().log()).upQueries, [], 'the catalogs describe the entities');
    const [rooms, bookings] = [db.getRepository(Room), db.getRepository(Booking)];
    const room = await rooms.save({ name: 'Attic', details: { seats: 4 }, labels: { floor: '3' }, tags: ['quiet'], path: 'house.top' });
    const found = await rooms.findOneBy({ name: 'ATTIC', details: JsonContains({ seats: 4 }), tags: ArrayContains(['quiet']) });
    assert.deepStrictEqual(found, room);
    await bookings.save({ room, during: '[2030-01-01, 2030-01-03)' });
    await assert.rejects(bookings.save({ room, during: '[2030-01-02, 2030-01-04)' }), { code: '23P01' });
    assert.strictEqual((await bookings.findAndCount({ relations: { room: true }, take: 10 }))[1], 1);
    await db.dropDatabase();
    await db.destroy();
  },

  async sequelize() {
    const { Sequelize, DataTypes, Op, UniqueConstraintError } = require('sequelize');
    const db = new Sequelize({ dialect: 'postgres', host, port, username, database, logging: false });
    const Item = db.define('item', {
      code: { type: DataTypes.STRING, unique: true }, details: DataTypes.JSONB, sizes: DataTypes.RANGE(DataTypes.INTEGER),
      state: DataTypes.ENUM('new', 'sold'), words: DataTypes.TSVECTOR,
    }, { indexes: [{ fields: ['details'], using: 'gin', operator: 'jsonb_path_ops' }] });
    await db.sync();
    await db.sync({ alter: true });
    await Item.create({ code: 'a', details: { colour: { name: 'red' } }, sizes: [1, 5], state: 'new', words: db.fn('to_tsvector', 'red shoes') });
    await assert.rejects(Item.create({ code: 'a' }), UniqueConstraintError);
    // findOrCreate makes a PL/pgSQL function in pg_temp that catches the unique violation.
    assert.strictEqual((await Item.findOrCreate({ where: { code: 'b' } }))[1], true);
    assert.strictEqual((await Item.findOrCreate({ where: { code: 'b' } }))[1], false);
    await Item.upsert({ code: 'b', state: 'sold' });
    const where = {
      'details.colour.name': 'red', details: { [Op.contains]: { colour: {} } }, sizes: { [Op.overlap]: [4, 9] },
      words: { [Op.match]: db.fn('to_tsquery', 'shoe') },
    };
    assert.deepStrictEqual((await Item.findAll({ where })).map((item) => item.code), ['a']);
    assert.strictEqual(await Item.count({ where: { state: 'sold' } }), 1);
    await db.drop({});
    await db.close();
  },
};

const pool = new Pool();
pool.on('error', assert.ifError);
applications[process.argv[2]](pool).then(() => pool.end(), (error) => {
  console.error(error);
  process.exit(1);
});
