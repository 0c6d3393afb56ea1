// postgres.js, mysql2 and node-redis with their default settings. The first argument names the scenario.
const host = '127.0.0.1', port = Number(process.env.DB_PORT), password = process.env.DB_PASSWORD
const secret = 'hush-literal', rounds = 20
const tls = process.env.DB_TLS === 'true', ssl = tls && { rejectUnauthorized: false }

// Requests that an application makes concurrently share a connection, and these drivers pipeline them.
async function pipelines(requests) {
  const begin = performance.now()
  for (let i = 1; i <= rounds; i++) await Promise.all(requests(i))
  console.log(JSON.stringify({ elapsed: (performance.now() - begin) / 1000 }))
}

const fails = request => request.then(() => { throw new Error('did not fail') }, () => {})

async function withRedis(scenario) {
  const redis = await require('redis').createClient({ socket: { host, port, tls, ...ssl }, username: 'app', password }).connect()
  await scenario(redis, () => redis.sendCommand(['DEBUG', 'SLEEP', '0.05']))
  await redis.close()
}

const scenarios = {
  async postgres_sync_per_statement() {
    const sql = require('postgres')({ host, port, ssl, user: 'app', password, database: 'shop', max: 1 })
    await pipelines(i => [
      sql`update item set stock = 1 where id = ${i} and pg_sleep(0.05) is not null`,
      fails(sql`insert into item (id, name) values (${i}, ${secret})`),
      sql`select note from item where name = ${secret}`,
    ])
    await sql.end()
  },

  async mysql_long_prepared_statements() {
    const db = await require('mysql2/promise').createConnection({ host, port, ssl, user: 'app', password, database: 'shop' })
    for (const size of [600, 9216, 15360]) {
      const columns = Array.from({ length: size / 33 + 1 }, (_, i) => `coalesce(a, b) AS prepared_${String(i).padStart(4, '0')}`)
      for (const [column, times] of [['a', 7], ['b', 11]]) {
        for (let i = 0; i < times; i++) await db.execute(`SELECT ${columns.join(', ')} FROM long_${size} WHERE ${column} = ?`, [secret])
      }
    }
    await db.end()
  },

  redis_pipeline: () => withRedis(async (redis, sleep) => {
    await redis.mSet({ 'hush-string': secret })
    await pipelines(() => [redis.get('hush-string'), sleep(), fails(redis.lPush('hush-string', secret))])
  }),

  redis_pipeline_behind_a_large_value: () => withRedis((redis, sleep) =>
    pipelines(() => [redis.set('hush-large', secret.repeat(171)), sleep(), redis.incr('hush-counter')])),
}

scenarios[process.argv[2]]()
