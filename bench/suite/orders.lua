-- sysbench: the five transactions of TPC-C in its mix, on a tenth of its rows and without its pauses. It is no TPC-C.
local WAREHOUSES, DISTRICTS, CUSTOMERS, ITEMS, NAMES = 2, 10, 300, 10000, 100
-- Each customer has one order of so many lines at first. The last third of them are not delivered yet.
local LINES = 10
local TABLES = {
  "warehouse (w INT PRIMARY KEY, name VARCHAR(10), tax DECIMAL(4,4), paid DECIMAL(12,2))",
  "district (w INT, d INT, name VARCHAR(10), tax DECIMAL(4,4), paid DECIMAL(12,2), next_order INT, " ..
    "PRIMARY KEY (w, d), FOREIGN KEY (w) REFERENCES warehouse (w))",
  "customer (w INT, d INT, c INT, name VARCHAR(16), discount DECIMAL(4,4), balance DECIMAL(12,2), data VARCHAR(500), " ..
    "PRIMARY KEY (w, d, c), KEY (w, d, name), FOREIGN KEY (w, d) REFERENCES district (w, d))",
  "history (id BIGINT AUTO_INCREMENT PRIMARY KEY, w INT, d INT, c INT, made DATETIME, amount DECIMAL(6,2))",
  "item (i INT PRIMARY KEY, name VARCHAR(24), price DECIMAL(5,2))",
  "stock (w INT, i INT, quantity INT, sold INT, data VARCHAR(300), PRIMARY KEY (w, i), " ..
    "FOREIGN KEY (i) REFERENCES item (i))",
  "orders (w INT, d INT, o INT, c INT, made DATETIME, carrier INT, PRIMARY KEY (w, d, o), KEY (w, d, c, o), " ..
    "FOREIGN KEY (w, d, c) REFERENCES customer (w, d, c))",
  "new_order (w INT, d INT, o INT, PRIMARY KEY (w, d, o), FOREIGN KEY (w, d, o) REFERENCES orders (w, d, o))",
  "line (w INT, d INT, o INT, n INT, i INT, quantity INT, amount DECIMAL(6,2), delivered DATETIME, " ..
    "PRIMARY KEY (w, d, o, n), FOREIGN KEY (w, d, o) REFERENCES orders (w, d, o))",
}

local connection
local draw = sysbench.rand.uniform

local function run(text, ...) return connection:query(text:format(...)) end
local function row(text, ...) return connection:query_row(text:format(...)) end

-- `values` gives the text of the row with each number from 1 to `count`.
local function fill(name, count, values)
  connection:bulk_insert_init("INSERT INTO " .. name .. " VALUES")
  for number = 1, count do connection:bulk_insert_next("(" .. values(number) .. ")") end
  connection:bulk_insert_done()
end

local function fill_district(w, d)
  local key, delivered = w .. ", " .. d .. ", ", CUSTOMERS * 2 / 3
  run("INSERT INTO district VALUES (%s'district', 0.05, 0, %d)", key, CUSTOMERS + 1)
  fill("customer", CUSTOMERS, function(c)
    return ("%s%d, 'name %d', 0.1, 0, '%s'"):format(key, c, c % NAMES, ("x"):rep(400))
  end)
  fill("orders", CUSTOMERS, function(o) return ("%s%d, %d, NOW(), NULL"):format(key, o, o) end)
  fill("new_order", CUSTOMERS - delivered, function(o) return key .. (delivered + o) end)
  fill("line", CUSTOMERS * LINES, function(n)
    return ("%s%d, %d, %d, 5, 9.99, NULL"):format(key, math.ceil(n / LINES), n % LINES, draw(1, ITEMS))
  end)
end

function prepare()
  connection = sysbench.sql.driver():connect()
  for _, definition in ipairs(TABLES) do run("CREATE TABLE %s", definition) end
  fill("item", ITEMS, function(i) return ("%d, 'item %d', %d.99"):format(i, i, draw(1, 99)) end)
  for w = 1, WAREHOUSES do
    run("INSERT INTO warehouse VALUES (%d, 'warehouse', 0.1, 0)", w)
    fill("stock", ITEMS, function(i) return ("%d, %d, %d, 0, '%s'"):format(w, i, draw(10, 100), ("x"):rep(280)) end)
    for d = 1, DISTRICTS do fill_district(w, d) end
  end
end

function thread_init() connection = sysbench.sql.driver():connect() end

-- Most customers are found by their name, which three of them share.
local function find_customer(district)
  if draw(1, 100) > 60 then return draw(1, CUSTOMERS) end
  return row("SELECT c FROM customer WHERE %s AND name = 'name %d' ORDER BY c LIMIT 1, 1", district, draw(0, NAMES - 1))
end

-- The items are locked in their order, so that no two orders wait for each other.
local function new_order(w, d, district)
  local c, items = draw(1, CUSTOMERS), {}
  row("SELECT discount, tax FROM customer JOIN warehouse USING (w) WHERE %s AND c = %d", district, c)
  local o = row("SELECT next_order, tax FROM district WHERE %s FOR UPDATE", district)
  run("UPDATE district SET next_order = %d WHERE %s", o + 1, district)
  run("INSERT INTO orders VALUES (%d, %d, %d, %d, NOW(), NULL)", w, d, o, c)
  run("INSERT INTO new_order VALUES (%d, %d, %d)", w, d, o)
  for n = 1, draw(5, 15) do items[n] = draw(1, ITEMS) end
  table.sort(items)
  for n, i in ipairs(items) do
    local wanted = draw(1, 10)
    local price = row("SELECT price, name FROM item WHERE i = %d", i)
    local left = row("SELECT quantity, data FROM stock WHERE w = %d AND i = %d FOR UPDATE", w, i) - wanted
    run("UPDATE stock SET quantity = %d, sold = sold + %d WHERE w = %d AND i = %d", left < 10 and left + 91 or left,
        wanted, w, i)
    run("INSERT INTO line VALUES (%d, %d, %d, %d, %d, %d, %.2f, NULL)", w, d, o, n, i, wanted, wanted * price)
  end
end

local function payment(w, d, district)
  local amount = draw(1, 5000)
  run("UPDATE warehouse SET paid = paid + %d WHERE w = %d", amount, w)
  row("SELECT name FROM warehouse WHERE w = %d", w)
  run("UPDATE district SET paid = paid + %d WHERE %s", amount, district)
  row("SELECT name FROM district WHERE %s", district)
  local c = find_customer(district)
  row("SELECT balance, data FROM customer WHERE %s AND c = %d FOR UPDATE", district, c)
  run("UPDATE customer SET balance = balance - %d WHERE %s AND c = %d", amount, district, c)
  run("INSERT INTO history (w, d, c, made, amount) VALUES (%d, %d, %d, NOW(), %d)", w, d, c, amount)
end

local function order_status(_, _, district)
  local c = find_customer(district)
  row("SELECT balance, name FROM customer WHERE %s AND c = %d", district, c)
  local o = row("SELECT o, made, carrier FROM orders WHERE %s AND c = %d ORDER BY o DESC LIMIT 1", district, c)
  run("SELECT i, quantity, amount, delivered FROM line WHERE %s AND o = %d", district, o)
end

local function delivery(w)
  for d = 1, DISTRICTS do
    local district = ("w = %d AND d = %d"):format(w, d)
    local o = row("SELECT o FROM new_order WHERE %s ORDER BY o LIMIT 1 FOR UPDATE", district)
    if o ~= nil then
      local order = ("%s AND o = %d"):format(district, o)
      run("DELETE FROM new_order WHERE %s", order)
      local c = row("SELECT c FROM orders WHERE %s FOR UPDATE", order)
      run("UPDATE orders SET carrier = %d WHERE %s", draw(1, 10), order)
      run("UPDATE line SET delivered = NOW() WHERE %s", order)
      local amount = row("SELECT SUM(amount) FROM line WHERE %s", order)
      run("UPDATE customer SET balance = balance + %s WHERE %s AND c = %d", amount, district, c)
    end
  end
end

local function stock_level(w, d, district)
  local next_order = row("SELECT next_order FROM district WHERE %s", district)
  row("SELECT COUNT(DISTINCT i) FROM line JOIN stock USING (w, i) WHERE w = %d AND d = %d AND o >= %d AND " ..
      "stock.quantity < %d", w, d, next_order - 20, draw(10, 20))
end

function event()
  local w, d, share = draw(1, WAREHOUSES), draw(1, DISTRICTS), draw(1, 100)
  local transact = share <= 45 and new_order or share <= 88 and payment or share <= 92 and order_status or
                   share <= 96 and delivery or stock_level
  run("BEGIN")
  transact(w, d, ("w = %d AND d = %d"):format(w, d))
  run("COMMIT")
end
