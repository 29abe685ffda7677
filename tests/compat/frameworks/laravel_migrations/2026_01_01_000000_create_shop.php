<?php
// The first migration of laravel_hour.php.

use Illuminate\Database\Migrations\Migration;
use Illuminate\Database\Schema\Blueprint;
use Illuminate\Support\Facades\Schema;

return new class extends Migration {
    public function up()
    {
        Schema::create('customers', function (Blueprint $table) {
            $table->id();
            $table->string('email', 30)->unique();
            $table->decimal('balance', 8, 2)->default(0);
            $table->boolean('active')->default(true);
            $table->smallInteger('calls')->nullable();
            $table->bigInteger('big')->nullable()->comment('can be large');
            $table->double('ratio')->nullable();
            $table->date('born')->nullable()->index();
            $table->time('wakes')->nullable();
            $table->dateTime('seen')->nullable();
            $table->json('prefs')->nullable();
            $table->binary('photo')->nullable();
            $table->uuid('token')->nullable();
            $table->string('fax')->nullable();
            $table->timestamps();
            $table->softDeletes();
        });
        Schema::create('orders', function (Blueprint $table) {
            $table->id();
            $table->foreignId('customer_id')->constrained();
            $table->unsignedInteger('number');
            $table->decimal('price', 10, 2);
            $table->enum('state', ['open', 'paid'])->default('open');
            $table->timestamp('changed')->useCurrent()->useCurrentOnUpdate();
        });
    }

    public function down()
    {
        Schema::dropIfExists('orders');
        Schema::dropIfExists('customers');
    }
};
