import { createServer } from "node:http";
import { betterAuth } from "better-auth";
import { getMigrations } from "better-auth/db/migration";
import { toNodeHandler } from "better-auth/node";
import { magicLink } from "better-auth/plugins";
import pg from "pg";

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
pool.on("error", (error) => console.error(error.message));
const options = {
  database: pool,
  baseURL: process.env.BASE_URL,
  secret: "only-for-tests-3f9a1c7e5b2d8046e1f7a9c3",
  telemetry: { enabled: false },
  plugins: [magicLink({
    // A table stands in for the mail server, and GET /mailbox for the user's inbox.
    sendMagicLink: ({ email, url, token }) => pool.query("INSERT INTO mail (email, url, token) VALUES ($1, $2, $3)", [email, url, token]),
  })],
};

if (process.argv[2] === "migrate") {
  await (await getMigrations(options)).runMigrations();
  await pool.query("CREATE TABLE IF NOT EXISTS mail (id serial PRIMARY KEY, email text, url text, token text)");
  await pool.end();
} else {
  const auth = toNodeHandler(betterAuth(options));
  createServer(async (request, response) => {
    const url = new URL(request.url, options.baseURL);
    const json = (status, body) => response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
    try {
      if (url.pathname === "/health") return json(200, { ok: true });
      if (url.pathname !== "/mailbox") return await auth(request, response);
      const { rows } = await pool.query("SELECT url, token FROM mail WHERE email = $1 ORDER BY id DESC LIMIT 1", [url.searchParams.get("email")]);
      json(rows.length ? 200 : 404, rows[0] ?? { error: "no mail" });
    } catch (error) {
      console.error(error);
      if (!response.headersSent) json(500, { error: "internal error" });
    }
  }).listen(process.env.PORT ?? 8000, process.env.HOST ?? "0.0.0.0");
}
