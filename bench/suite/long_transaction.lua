-- sysbench: thread 0 updates rows of oltp_read_write's table one by one, in one transaction. Until it has committed,
-- the other threads commit single updates of other rows. Each update is an event. The COMMIT is none, so the
-- longest event tells how long it has stopped the others.
sysbench.cmdline.options = {
  table_size = {"Number of rows", 200000},
  updates = {"Statements of the long transaction, at most half of the rows", 1000},
  done_file = {"A path at which thread 0 creates a file to stop the others", ""},
}

local connection
local updated = 0

local function update(id)
  connection:query("UPDATE sbtest1 SET k = k + 1 WHERE id = " .. id)
end

function thread_init()
  connection = sysbench.sql.driver():connect()
  if sysbench.tid == 0 then connection:query("BEGIN") end
end

-- A true value ends the thread, and is not counted.
function event()
  local done = io.open(sysbench.opt.done_file)
  if done then return done:close() end
  if sysbench.tid ~= 0 then
    update(sysbench.rand.uniform(sysbench.opt.table_size / 2 + 1, sysbench.opt.table_size))
  elseif updated < sysbench.opt.updates then
    updated = updated + 1
    update(updated)
  else
    connection:query("COMMIT")
    assert(io.open(sysbench.opt.done_file, "w")):close()
    return true
  end
end
