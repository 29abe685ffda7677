-- sysbench: workers take the oldest free job with SKIP LOCKED, work on it, and replace it by a new one.
local ffi = require("ffi")
ffi.cdef("int usleep(unsigned microseconds);")

sysbench.cmdline.options = {job_ms = {"Time for which a worker holds its job", 0}}

local JOBS = 1000
local connection

function prepare()
  connection = sysbench.sql.driver():connect()
  connection:query("CREATE TABLE job (id INT AUTO_INCREMENT PRIMARY KEY, state INT, KEY (state))")
  connection:query("INSERT INTO job (state) VALUES (0)" .. string.rep(", (0)", JOBS - 1))
end

function thread_init()
  connection = sysbench.sql.driver():connect()
  -- At REPEATABLE READ, InnoDB's gap locks would hold up the inserts.
  connection:query("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
end

function event()
  connection:query("BEGIN")
  local id = connection:query_row("SELECT id FROM job WHERE state = 0 ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED")
  if sysbench.opt.job_ms > 0 then ffi.C.usleep(1000 * sysbench.opt.job_ms) end
  connection:query("DELETE FROM job WHERE id = " .. id)
  connection:query("INSERT INTO job (state) VALUES (0)")
  connection:query("COMMIT")
end
