# Active Record on a sharded database: orders lie with their customer.
require "active_record"
require "minitest/autorun"

ActiveRecord::Base.establish_connection(url: ENV.fetch("DATABASE_URL").sub("mysql:", "mysql2:"), encoding: "utf8mb4", pool: 5)
ActiveRecord::Migration.verbose = false

class CreateShop < ActiveRecord::Migration[6.1]
  def change
    create_table(:customers) { |t| t.string :name }
    create_table :orders do |t|
      t.references :customer, null: false, foreign_key: true
      t.integer :number, :price
      t.index %i[customer_id number], unique: true
    end
    execute "PRAGMA shard_key('customers.id, orders.customer_id')"
  end
end

class Customer < ActiveRecord::Base
  has_many :orders, dependent: :delete_all
end

class Order < ActiveRecord::Base
  self.partial_writes = false # as Django saves
  belongs_to :customer
end

class Shards < Minitest::Test
  i_suck_and_my_tests_are_order_dependent!

  def db = ActiveRecord::Base.connection
  def customers = Customer.order(:id).to_a

  def test_1_migration_takes_its_lock
    ActiveRecord::Migrator.new(:up, [CreateShop.new("CreateShop", 1)], db.schema_migration).migrate
    8.times { |number| Customer.create!(name: "c#{number % 2}") }
    assert_equal "one key", db.select_value("EXPLAIN SHARDS SELECT * FROM orders WHERE customer_id = 1")
  end

  def test_2_concurrent_inserts_do_not_conflict
    threads = customers.each_slice(2).map do |own|
      Thread.new { 5.times { |number| own.each { |customer| customer.orders.create!(number: number, price: 1) } } }
    end
    threads.each(&:join)
    assert_equal [40, 40], Order.pick(Arel.sql("count(DISTINCT id), sum(price)"))
  end

  def test_3_a_row_is_saved_but_not_moved
    order = customers.first.orders.first
    order.update!(price: 2)
    error = assert_raises(ActiveRecord::StatementInvalid) { order.update!(customer: customers.last, number: 99) }
    assert_match "cannot change the shard key orders.customer_id", error.message
    assert_equal [customers.first.id, 2], [order.reload.customer_id, order.price]
  end

  def test_4_constraints_raise_their_own_errors
    assert_raises(ActiveRecord::RecordNotUnique) { customers.first.orders.create!(number: 0) }
    assert_raises(ActiveRecord::InvalidForeignKey) { Order.create!(customer_id: 999_999) }
    assert_raises(ActiveRecord::NotNullViolation) { Order.create!(number: 1) }
  end

  def test_5_a_named_lock_outlasts_a_killed_wait_but_not_its_writer
    other = ActiveRecord::Base.connection_pool.checkout
    assert_equal 1, other.select_value("SELECT GET_LOCK('taken', 0)")
    assert_equal 1, db.select_value("SELECT GET_LOCK('job', 0)")
    own = db
    id = own.select_value("SELECT CONNECTION_ID()")
    waiter = Thread.new { assert_raises(ActiveRecord::QueryCanceled) { own.execute("SELECT GET_LOCK('taken', -1)") } }
    other.execute("KILL QUERY #{id}") until waiter.join(0.1)
    assert_equal 0, other.select_value("SELECT IS_FREE_LOCK('job')")
    other.select_value("SELECT RELEASE_LOCK('taken')")
    ActiveRecord::Base.connection_pool.checkin(other)
    system(ENV.fetch("FAILOVER"), exception: true)
    assert_match "named locks were lost", assert_raises(ActiveRecord::StatementInvalid) { Order.count }.message
    assert_equal 40, Order.count
  end

  def test_6_bulk_writes
    rows = customers.map { |customer| { customer_id: customer.id, number: 4, price: 10 } }
    Order.insert_all(rows)
    assert_equal 41, Order.sum(:price)
    Order.upsert_all(rows)
    assert_equal 113, Order.sum(:price)
    assert_equal 20, Order.where(customer: Customer.where(name: "c0")).update_all(price: 0)
    assert_equal 3, Order.order(:id).limit(3).delete_all
  end

  def test_7_queries_across_shards
    Order.where(number: 1..).delete_all
    assert_equal Order.count, Customer.includes(:orders).sum { |customer| customer.orders.size }
    assert_equal 0, Order.joins(:customer).where(customers: { name: "c0" }).sum(:price)
    Customer.destroy_all
    assert_equal 0, Order.count
  end
end
