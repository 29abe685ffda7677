# The second migration of rails_hour.rb.
class AlterShop < ActiveRecord::Migration[6.1]
  def change
    rename_table :purchases, :orders
    reversible { |way| way.up { change_column :customers, :email, :string, limit: 120 } }
    rename_column :customers, :calls, :visits
    change_column_default :customers, :visits, from: nil, to: 0
    change_column_null :customers, :visits, false, 0
    add_column :customers, :comment, :text, after: :email
    remove_column :customers, :fax, :string
    add_index :customers, :email, unique: true
    remove_index :customers, :born
    add_reference :customers, :referrer, foreign_key: { to_table: :customers }
    remove_foreign_key :orders, :customers
    add_foreign_key :orders, :customers, on_delete: :cascade
    add_check_constraint :orders, "price >= 0", name: "not_negative"
    change_table :orders, bulk: true do |t|
      t.integer :lock_version, default: 0, null: false
      t.index %i[customer_id number], unique: true
    end
  end
end
