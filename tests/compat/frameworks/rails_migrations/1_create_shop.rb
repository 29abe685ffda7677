# The first migration of rails_hour.rb.
class CreateShop < ActiveRecord::Migration[6.1]
  def change
    create_table :customers do |t|
      t.string :email, limit: 30
      t.decimal :balance, precision: 8, scale: 2, default: 0
      t.boolean :active, default: true, null: false
      t.integer :calls, limit: 2
      t.bigint :big, comment: "can be large"
      t.float :ratio
      t.date :born, index: true
      t.time :wakes
      t.datetime :seen, precision: 6
      t.json :prefs
      t.binary :photo
      t.string :fax, index: true
      t.timestamps
    end
    create_table :purchases do |t|
      t.references :customer, null: false, foreign_key: true
      t.integer :number
      t.decimal :price, precision: 10, scale: 2
    end
  end
end
