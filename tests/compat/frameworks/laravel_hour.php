<?php
// The first hour with Laravel's migrations and Eloquent, with the settings of its config/database.php.

require 'Illuminate/autoload.php';

use Illuminate\Database\Capsule\Manager as DB;
use Illuminate\Database\Eloquent\Model;
use Illuminate\Database\Eloquent\SoftDeletes;
use Illuminate\Database\Migrations\DatabaseMigrationRepository;
use Illuminate\Database\Migrations\Migrator;
use Illuminate\Database\QueryException;
use Illuminate\Support\Facades\Schema;

class Customer extends Model
{
    use SoftDeletes;

    protected $guarded = [];
    protected $casts = ['active' => 'boolean', 'prefs' => 'array'];

    public function orders()
    {
        return $this->hasMany(Order::class);
    }
}

class Order extends Model
{
    public $timestamps = false;
    protected $guarded = [];
}

const VALUES = [
    'email' => 'Ann@example.test', 'comment' => "it's \"größe\" \\ 100% 🙂", 'balance' => '19.90', 'active' => false,
    'visits' => 7, 'big' => 2 ** 62 + 1, 'ratio' => 0.1, 'born' => '1990-01-02', 'wakes' => '06:30:00',
    'seen' => '2026-01-02 03:04:05', 'prefs' => ['on' => true, 'sizes' => [1, 2.5], 'theme' => 'dark'],
    'photo' => "\x00\xff'\\", 'token' => '12345678-1234-1234-1234-123456789012',
];

function step(string $name, callable $run)
{
    try {
        $run();
        echo "ok   $name\n";
    } catch (Throwable $error) {
        echo "FAIL $name: {$error->getMessage()}\n";
        $GLOBALS['failed'] = true;
    }
}

function same($expected, $actual)
{
    if ($expected !== $actual) {
        $line = debug_backtrace()[0]['line'];
        throw new Exception("line $line: expected " . var_export($expected, true) . ', got ' . var_export($actual, true));
    }
}

function errorOf(callable $run): ?int
{
    try {
        $run();
        return null;
    } catch (QueryException $error) {
        return $error->errorInfo[1];
    }
}

function ann()
{
    return Customer::where('email', 'ann@example.test');
}

$capsule = new DB();
$capsule->addConnection(['driver' => 'mysql', 'url' => getenv('DATABASE_URL'), 'charset' => 'utf8mb4',
                         'collation' => 'utf8mb4_unicode_ci', 'prefix' => '', 'strict' => true]);
$capsule->setAsGlobal();
$capsule->bootEloquent();
$capsule->getContainer()->instance('db', $capsule->getDatabaseManager());
Schema::setFacadeApplication($capsule->getContainer());

// PHP has a process for each request: this is one of them.
if ($argc > 1) {
    for ($i = 0; $i < 3; ++$i) {
        DB::transaction(function () use ($argv) {
            $row = Customer::firstWhere('email', "c$argv[1]");
            $row->update(['balance' => $row->balance + 0.1]);
        });
        DB::transaction(function () {
            $row = ann()->lockForUpdate()->first();
            $row->update(['visits' => $row->visits + 1]);
        });
    }
    exit;
}

$repository = new DatabaseMigrationRepository($capsule->getDatabaseManager(), 'migrations');
$migrator = new Migrator($repository, $capsule->getDatabaseManager(), new Illuminate\Filesystem\Filesystem());
$migrations = glob(__DIR__ . '/laravel_migrations/*.php');

step('first migration', function () use ($repository, $migrator, $migrations) {
    same(false, $repository->repositoryExists());
    $repository->createRepository();
    $migrator->run([$migrations[0]]);
    Customer::create(['email' => 'old', 'balance' => 1.5])->orders()->create(['number' => 1, 'price' => 2]);
});
step('second migration keeps rows', function () use ($migrator, $migrations) {
    same(1, count($migrator->run($migrations)));
    $old = Customer::with('orders')->sole();
    same(['1.50', null, 'open'], [$old->balance, $old->visits, $old->orders[0]->state]);
});
step('all types', function () {
    $id = Customer::create(VALUES)->id;
    same(VALUES, Customer::find($id)->only(array_keys(VALUES)));
    foreach (array_diff_key(VALUES, ['prefs' => 0]) as $name => $value) {
        same([$name => $id], [$name => Customer::where($name, $value)->value('id')]);
    }
});
step('failover', function () {
    system(getenv('FAILOVER') ?: 'true', $status);
    same(0, $status);
});
step('dates', fn () => same(1, ann()->whereDate('seen', '2026-01-02')->whereYear('born', 1990)->whereMonth('born', 1)
    ->whereDay('born', 2)->whereTime('seen', '>', '03:00')->whereBetween('seen', ['2026-01-02', '2026-01-03'])->count()));
step('JSON', function () {
    same(1, ann()->where('prefs->theme', 'dark')->where('prefs->on', true)->whereNull('prefs->none')->count());
    same(1, ann()->whereJsonContains('prefs->sizes', 1)->whereJsonLength('prefs->sizes', 2)->count());
    ann()->update(['prefs->theme' => 'light']);
    same('light', ann()->first()->prefs['theme']);
});
step('relations', function () {
    ann()->first()->orders()->createMany([['number' => 1, 'price' => 0.1], ['number' => 2, 'price' => 0.2]]);
    $row = Customer::has('orders', '>', 1)->withCount('orders')->withSum('orders', 'price')->sole();
    same([2, '0.30'], [$row->orders_count, $row->orders_sum_price]);
    same('0.150000', $row->orders()->avg('price'));
    same([$row->id], Order::groupBy('customer_id')->havingRaw('count(*) > ?', ['1'])->pluck('customer_id')->all());
    $page = Customer::latest('id')->paginate(1, ['*'], 'page', 2);
    same([2, 'old'], [$page->total(), $page[0]->email]);
    same(2, ann()->select('id')->union(Customer::select('id'))->count());
    same(2, Customer::inRandomOrder()->get()->count());
});
step('writes', function () {
    same(1, ann()->decrement('balance', 19.8));
    same(1, ann()->where('balance', '0.10')->count());
    same(8, Customer::insertOrIgnore(array_map(fn ($n) => ['email' => $n < 8 ? "c$n" : 'old'], range(0, 8))));
    same(2, Customer::upsert([['email' => 'old', 'visits' => 3]], ['email'], ['visits']));
    same(false, Customer::updateOrCreate(['email' => 'old'], ['visits' => 4])->wasRecentlyCreated);
    same(1, Order::join('customers', 'customers.id', 'customer_id')->where('email', 'old')->update(['state' => 'paid']));
    same(0, Order::where('state', 'paid')->update(['state' => 'paid']));
    same(1, Customer::where('email', 'old')->delete());
    same(1, Customer::onlyTrashed()->forceDelete());
    same(2, Order::count());
});
step('constraints', function () {
    same(1062, errorOf(fn () => Customer::create(['email' => 'ANN@example.test'])));
    same(1452, errorOf(fn () => Order::create(['customer_id' => 999999, 'number' => 1, 'price' => 1])));
    same(1406, errorOf(fn () => Customer::create(['email' => str_repeat('x', 121)])));
    same(1265, errorOf(fn () => Order::query()->update(['state' => 'lost'])));
});
step('savepoint', function () {
    DB::transaction(function () {
        Customer::create(['email' => 'kept']);
        errorOf(fn () => DB::transaction(fn () => [Customer::create(['email' => 'undone']), Customer::create(['email' => 'kept'])]));
    });
    same(['kept'], Customer::whereIn('email', ['kept', 'undone'])->pluck('email')->all());
});
step('requests at the same time', function () {
    $requests = array_map(fn ($n) => proc_open([PHP_BINARY, __FILE__, $n], [], $pipes), range(0, 7));
    same(array_fill(0, 8, 0), array_map('proc_close', $requests));
    same([8, 7 + 24], [Customer::where('balance', '0.30')->count(), ann()->value('visits')]);
});
step('introspection', function () use ($migrator, $migrations) {
    same([], $migrator->run($migrations));
    same([true, false], [Schema::hasColumn('customers', 'visits'), Schema::hasColumn('customers', 'fax')]);
    $table = DB::connection()->getDoctrineSchemaManager()->introspectTable('customers');
    same([120, 2, true], [$table->getColumn('email')->getLength(), $table->getColumn('balance')->getScale(),
                          $table->getColumn('id')->getAutoincrement()]);
    same(['id', 'email', 'comment'], array_slice(array_keys($table->getColumns()), 0, 3));
    same([true, false], [$table->getIndex('customers_email_unique')->isUnique(), $table->hasIndex('customers_born_index')]);
    same('CASCADE', DB::connection()->getDoctrineSchemaManager()->listTableForeignKeys('orders')[0]->onDelete());
});
step('rollback and migrate:fresh', function () use ($migrator, $migrations) {
    same(1, count($migrator->rollback($migrations)));
    Schema::dropAllTables();
    same([], Schema::getAllTables());
});
exit(isset($failed) ? 1 : 0);
