-- sysbench: each event inserts a row with six random keys into the table that cold.py creates.
local connection

function thread_init()
  connection = sysbench.sql.driver():connect()
end

function event()
  local keys = {}
  for i = 1, 6 do
    -- The keys are hexadecimal like the stored ones, so that they fall on all pages of an index.
    keys[i] = string.format("'%06x%s'", sysbench.rand.uniform(0, 0xffffff), sysbench.rand.string(string.rep("#", 26)))
  end
  connection:query("INSERT INTO indexed(a, b, c, d, e, f) VALUES (" .. table.concat(keys, ", ") .. ")")
end
