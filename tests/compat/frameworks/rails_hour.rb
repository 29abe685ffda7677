# The first hour with Active Record, configured as by `rails new --database mysql`.
require "active_record"
require "minitest/autorun"
require "stringio"

ActiveRecord::Base.establish_connection(url: ENV.fetch("DATABASE_URL").sub("mysql:", "mysql2:"), encoding: "utf8mb4", pool: 5)
ActiveRecord::Migration.verbose = false
Thread.report_on_exception = false

class Customer < ActiveRecord::Base
  has_many :orders
end

class Order < ActiveRecord::Base
  belongs_to :customer, touch: true
end

class Hour < Minitest::Test
  i_suck_and_my_tests_are_order_dependent!

  VALUES = { email: "Ann@example.test", balance: BigDecimal("19.99"), active: false, visits: 7, big: 2**62 + 1, ratio: 0.5,
             comment: "it's \"größe\" \\ 100% 🙂", born: Date.new(1990, 1, 2), wakes: Time.utc(2000, 1, 1, 6, 30),
             seen: Time.utc(2026, 1, 2, 3, 4, 5, 678_901), prefs: { "theme" => "dark", "sizes" => [1, 2.5] },
             photo: "\x00\xff'\\".b }.freeze

  def db = ActiveRecord::Base.connection
  def ann = Customer.where(email: "ann@example.test")
  def schema = ActiveRecord::SchemaDumper.dump(db, StringIO.new).string
  def migrations = ActiveRecord::MigrationContext.new("#{__dir__}/rails_migrations", db.schema_migration)

  def together
    threads = Array.new(8) do |number|
      Thread.new { 3.times { ActiveRecord::Base.connection_pool.with_connection { Customer.transaction { yield number } } } }
    end
    threads.each(&:join)
  end

  def test_01_first_migration
    migrations.migrate(1)
    Customer.create!(id: 1, email: "old", balance: 1.5)
    db.execute("INSERT INTO purchases (customer_id, number, price) VALUES (1, 1, 2)")
  end

  def test_02_second_migration_keeps_rows
    migrations.migrate
    Customer.reset_column_information
    assert_equal [["old", 1.5, 0, 2]], Customer.joins(:orders).pluck(:email, :balance, :visits, :price)
  end

  def test_03_all_types
    made = Customer.create!(VALUES)
    assert_equal VALUES, Customer.find(made.id).attributes.symbolize_keys.slice(*VALUES.keys)
    VALUES.except(:prefs).each { |name, value| assert_equal [made], Customer.where(name => value).to_a, name }
  end

  def test_04_failover
    system(ENV.fetch("FAILOVER", "true"), exception: true)
  end

  def test_05_queries
    owner = ann.take!
    [1, 2].each { |number| owner.orders.create!(number: number, price: number / 10.0) }
    assert_equal [BigDecimal("0.3"), BigDecimal("0.15")], [owner.orders.sum(:price), owner.orders.average(:price)]
    assert_equal({ owner.id => 2 }, Order.group(:customer_id).having("count(*) > ?", 1).count)
    assert_equal [2], Customer.eager_load(:orders).order(:id).offset(1).limit(5).map { |each| each.orders.size }
    assert_equal [owner], Customer.order(:id).offset(1).to_a
    assert_equal [owner], Customer.where(seen: Time.utc(2026, 1, 2)..Time.utc(2026, 1, 3)).find_each.to_a
    assert_equal({ Date.new(2026, 1, 2) => 1 }, ann.group("DATE(seen)").count)
    assert Customer.exists?(["JSON_UNQUOTE(JSON_EXTRACT(prefs, '$.theme')) = ?", "dark"])
    assert_empty Customer.where.missing(:orders)
  end

  def test_06_writes
    ann.take!.update!(balance: "0.30")
    assert_equal 1, ann.update_all("balance = balance - 0.10")
    assert ann.exists?(balance: "0.20")
    times = { created_at: Time.now, updated_at: Time.now }
    Customer.insert_all([*0..7].map { |number| { email: "c#{number}", **times } } << { email: "old", **times })
    Customer.upsert({ email: "old", visits: 3, **times })
    assert_equal [10, 3], [Customer.count, Customer.find(1).visits]
    assert_equal 1, Order.joins(:customer).where(customers: { email: "old" }).update_all(number: 5)
    assert_equal 1, Order.order(id: :desc).limit(1).delete_all
    assert_equal 1, Customer.create_or_find_by!(email: "old").id
    Customer.delete(1)
    assert_equal 1, Order.count
  end

  def test_07_constraints
    assert_raises(ActiveRecord::RecordNotUnique) { Customer.create!(email: "ANN@example.test") }
    assert_raises(ActiveRecord::InvalidForeignKey) { Order.create!(customer_id: 999_999) }
    assert_raises(ActiveRecord::NotNullViolation) { ann.update_all(active: nil) }
    assert_raises(ActiveRecord::ValueTooLong) { Customer.create!(email: "x" * 121) }
    assert_raises(ActiveRecord::StatementInvalid) { Order.update_all(price: -1) }
    first, second = Order.first, Order.first
    first.update!(price: 3)
    assert_raises(ActiveRecord::StaleObjectError) { second.update!(price: 4) }
  end

  def test_08_savepoint
    Customer.transaction do
      Customer.create!(email: "kept")
      Customer.transaction(requires_new: true) { Customer.create!(email: "undone") && raise(ActiveRecord::Rollback) }
    end
    assert_equal ["kept"], Customer.where(email: %w[kept undone]).pluck(:email)
  end

  def test_09_pool
    together { |number| Customer.find_by!(email: "c#{number}").then { |row| row.update!(balance: row.balance + 0.1) } }
    together { ann.lock.take!.then { |row| row.update!(visits: row.visits + 1) } }
    assert_equal [8, 7 + 24], [Customer.where(balance: "0.30").count, ann.pick(:visits)]
  end

  def test_10_schema_dump_loads_and_dumps_the_same
    refute migrations.needs_migration?
    dump = schema
    ['t.string "email", limit: 120', 't.decimal "balance", precision: 8, scale: 2, default: "0.0"',
     't.boolean "active", default: true, null: false', 't.integer "visits", limit: 2, default: 0, null: false',
     't.datetime "seen", precision: 6', 't.bigint "big", comment: "can be large"',
     't.index ["email"], name: "index_customers_on_email", unique: true',
     'add_foreign_key "orders", "customers", on_delete: :cascade'].each { |line| assert_includes dump, line }
    assert_match(/t.check_constraint "`?price`? >= 0"/, dump)
    db.disable_referential_integrity { eval(dump) }
    assert_equal dump, schema
  end

  def test_11_truncate_and_migrate_back
    db.truncate_tables(*db.tables)
    migrations.migrate(0)
    assert_equal %w[ar_internal_metadata schema_migrations], db.tables.sort
  end
end
