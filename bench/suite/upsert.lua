-- sysbench: each event commits one upsert of the table that paths.py creates.
sysbench.cmdline.options = {table_size = {"Number of rows", 10000}}

local connection

function thread_init()
  connection = sysbench.sql.driver():connect()
end

function event()
  connection:query(string.format(
    "INSERT INTO paths VALUES (%d, '%s') ON DUPLICATE KEY UPDATE value = VALUES(value)",
    sysbench.rand.uniform(1, sysbench.opt.table_size), sysbench.rand.string(string.rep("@", 64))))
end
