-- sysbench: statements on a table of accounts. compare.py makes the table.
sysbench.cmdline.options = {
  kind = {"read, text-read, write, one-key or two-keys", "read"},
  rows = {"Number of accounts", 10000},
}

local connection, statements, key = nil, {}, {}

local function prepare(name, sql)
  statements[name] = connection:prepare(sql)
  key[name] = statements[name]:bind_create(sysbench.sql.type.INT)
  statements[name]:bind_param(key[name])
end

local function run(name, id)
  key[name]:set(id)
  statements[name]:execute()
end

local function draw()
  return sysbench.rand.uniform(1, sysbench.opt.rows)
end

function thread_init()
  connection = sysbench.sql.driver():connect()
  prepare("read", "SELECT balance FROM account WHERE id = ?")
  prepare("write", "UPDATE account SET balance = balance + 1 WHERE id = ?")
end

-- A transaction reads and changes two accounts, which with one-key are the same.
function event()
  local kind = sysbench.opt.kind
  if kind == "read" or kind == "write" then return run(kind, draw()) end
  if kind == "text-read" then
    connection:query("SELECT balance FROM account WHERE id = " .. draw())
    return  -- a value would end the run
  end
  local first = draw()
  connection:query("BEGIN")
  for _, id in ipairs({first, kind == "one-key" and first or draw()}) do
    run("read", id)
    run("write", id)
  end
  connection:query("COMMIT")
end
