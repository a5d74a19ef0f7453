mail-subject = { $name } : votre profil VPN
mail-title = Votre profil VPN
mail-greeting = Bonjour { $person },
mail-intro = { $name } a préparé un profil VPN pour le compte { $user }.
mail-how = Ouvrez le lien sur l’appareil qui utilisera le VPN. La page indique les étapes suivantes.
mail-button = Configurer le VPN
mail-address = Si le bouton ne fonctionne pas, copiez cette adresse dans votre navigateur :
mail-fact = { $label } : { $value }
